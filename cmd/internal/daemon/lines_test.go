package daemon

const unshown = "Mark5wR1dYc"

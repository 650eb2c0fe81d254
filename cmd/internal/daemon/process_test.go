package daemon

var freePorts = []string{"-bind", "127.0.0.1:0", "-http", "127.0.0.1:0"}

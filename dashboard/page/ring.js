// The ring: outside an arc for each owner, as long as its share of the slots. Inside it, who backs
// these slots up. What is not served or not backed up yet is faded.

function showRing(s) {
  const arcs = [], labels = []
  const owners = s.nodes.filter(n => n.slots.owned > 0)
  const total = owners.reduce((sum, n) => sum + n.slots.owned, 0)
  let from = 0, backedUp = 0
  for (const n of owners) {
    const share = n.slots.owned / total
    const gap = owners.length > 1 ? Math.min(.006, share / 4) : 0
    const a = from + gap / 2, length = share - gap
    const served = length * Math.min(1, n.slots.served / n.slots.owned)
    arcs.push({ a, b: a + served, radius: 88, width: 20, colour: colour(n.name) })
    arcs.push({ a: a + served, b: a + length, radius: 88, width: 20, colour: colour(n.name), faded: true })
    const backups = Object.entries(n.backing ?? {}).sort(([x], [y]) => x < y ? -1 : 1)
    const copies = backups.reduce((sum, [, count]) => sum + count, 0)
    const safe = Math.min(1, n.slots.backed_up / n.slots.owned)
    let at = a
    for (const [name, count] of backups) {
      const part = length * count / copies
      arcs.push({ a: at, b: at + part * safe, radius: 70, width: 8, colour: colour(name) })
      arcs.push({ a: at + part * safe, b: at + part, radius: 70, width: 8, colour: colour(name), faded: true })
      at += part
    }
    backedUp += n.slots.backed_up
    if (share > .03) labels.push({ at: from + share / 2, name: n.name, share })
    from += share
  }
  const svg = $('#ring svg')
  svg.replaceChildren(...arcs.filter(arc => arc.b - arc.a >= .0002).map(drawArc))
  const write = (x, y, kind, words) => {
    const e = draw('text', { x, y, class: kind })
    e.textContent = words
    svg.append(e)
  }
  for (const l of labels) {
    const [x, y] = spot(l.at, 112)
    write(x * 1.08, y, 'small', percent(Math.round(l.share * 1000) / 1000))
  }
  list($('#owners'), labels, l => l.name, l => [nodeName(l.name)]) // clockwise; a pod's name has no room beside its arc
  write(0, -6, 'large', number(Math.min(backedUp, s.slots)))
  write(0, 14, 'small', `of ${number(s.slots)} slots`)
  write(0, 25, 'small', 'are backed up')
}

// spot is a point on a circle. Its angle is a part of the whole, clockwise from the top.
const spot = (part, radius) => [Math.sin(part * 2 * Math.PI) * radius, -Math.cos(part * 2 * Math.PI) * radius]

function drawArc({ a, b, radius, width, colour, faded }) {
  const [x1, y1] = spot(a, radius), [x2, y2] = spot(Math.min(b, a + .9999), radius)
  return draw('path', {
    d: `M${x1} ${y1}A${radius} ${radius} 0 ${b - a > .5 ? 1 : 0} 1 ${x2} ${y2}`,
    'stroke-width': width, class: colour + (faded ? ' faded' : ''),
  })
}

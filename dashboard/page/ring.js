// The ring: outside an arc for each owner, as long as its share of the slots. Inside it, who backs
// these slots up. What is not served or not backed up yet is faded.

let shownArcs = new Map() // angles by id
let turning = 0

function showRing(s) {
  const arcs = new Map(), labels = []
  const owners = s.nodes.filter(n => n.slots.owned > 0)
  const total = owners.reduce((sum, n) => sum + n.slots.owned, 0)
  let from = 0, backedUp = 0
  for (const n of owners) {
    const share = n.slots.owned / total
    const gap = owners.length > 1 ? Math.min(.006, share / 4) : 0
    const a = from + gap / 2, length = share - gap
    const served = length * Math.min(1, n.slots.served / n.slots.owned)
    arcs.set(n.name, { a, b: a + served, radius: 88, width: 20, colour: colour(n.name) })
    arcs.set(n.name + ' ', { a: a + served, b: a + length, radius: 88, width: 20, colour: colour(n.name), faded: true })
    const backups = Object.entries(n.backing ?? {}).sort(([x], [y]) => x < y ? -1 : 1)
    const copies = backups.reduce((sum, [, count]) => sum + count, 0)
    const safe = Math.min(1, n.slots.backed_up / n.slots.owned)
    let at = a
    for (const [name, count] of backups) {
      const part = length * count / copies
      arcs.set(n.name + ' by ' + name, { a: at, b: at + part * safe, radius: 70, width: 8, colour: colour(name) })
      arcs.set(n.name + ' soon by ' + name, { a: at + part * safe, b: at + part, radius: 70, width: 8, colour: colour(name), faded: true })
      at += part
    }
    backedUp += n.slots.backed_up
    if (share > .03) labels.push({ at: from + share / 2, name: n.name, share })
    from += share
  }
  turnTo(arcs)
  const svg = $('#ring svg')
  for (const e of svg.querySelectorAll('text')) e.remove()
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

// turnTo moves all arcs to their new places.
function turnTo(target) {
  const from = shownArcs, start = performance.now()
  const same = target.size === from.size && [...target].every(([id, t]) => from.get(id)?.a === t.a && from.get(id)?.b === t.b)
  if (same) return
  const still = from.size === 0 || matchMedia('(prefers-reduced-motion: reduce)').matches
  const turn = ++turning
  const step = now => {
    if (turn !== turning) return // a newer one has begun
    const done = still ? 1 : Math.min(1, Math.max(0, now - start) / 600)
    const ease = 1 - (1 - done) ** 3
    shownArcs = new Map()
    for (const [id, t] of target) {
      const f = from.get(id) ?? { a: t.a, b: t.a }
      shownArcs.set(id, { ...t, a: f.a + (t.a - f.a) * ease, b: f.b + (t.b - f.b) * ease })
    }
    drawArcs()
    if (done < 1) requestAnimationFrame(step)
  }
  step(start)
}

function drawArcs() {
  const svg = $('#ring svg')
  for (const e of svg.querySelectorAll('path')) e.remove()
  for (const { a, b, radius, width, colour, faded } of shownArcs.values()) {
    if (b - a < .0002) continue
    const [x1, y1] = spot(a, radius), [x2, y2] = spot(Math.min(b, a + .9999), radius)
    svg.prepend(draw('path', {
      d: `M${x1} ${y1}A${radius} ${radius} 0 ${b - a > .5 ? 1 : 0} 1 ${x2} ${y2}`,
      'stroke-width': width, class: colour + (faded ? ' faded' : ''),
    }))
  }
}

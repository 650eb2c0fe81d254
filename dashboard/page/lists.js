// The lists: nodes, hot keys and events.

function showNodes(s) {
  $('#nodes').classList.toggle('many', s.nodes.length > 6)
  list($('#nodes tbody'), s.nodes, n => n.name, n => {
    const who = make('td', { className: 'name' })
    const [slots, entries, hits, latency, calls, memory] = ['Slots', 'Entries', 'Hits', 'Latency', 'Calls/s', 'Memory'].map(label => {
      const e = make('td', { className: 'num ' + label.toLowerCase() })
      e.dataset.label = label // for small screens, where the head of the table is hidden
      return e
    })
    const state = make('span', { className: 'state' })
    who.append(nodeName(n.name), state)
    const value = td => td.appendChild(make('span'))
    const bar = td => td.appendChild(make('span', { className: 'bar ' + colour(n.name) })).appendChild(make('i'))
    const texts = [slots, entries, hits, latency, calls, memory].map(value)
    const [moving, full] = [bar(slots), bar(memory)]
    moving.parentElement.classList.add('moving')
    const mapped = memory.appendChild(make('span', { className: 'state', title: 'Cold entries are outside Go’s heap, where no heap profile shows them' }))
    const row = make('tr', {}, who, slots, entries, hits, latency, calls, memory)
    return [row, n => {
      const known = n.budget > 0
      const own = n.bytes - (n.near_bytes ?? 0)
      const done = n.slots.owned ? n.slots.backed_up / n.slots.owned : 1
      row.className = known && n.state !== 'silent' ? '' : 'gone'
      text(state, n.state === 'alive' && !n.why ? n.peer + (n.zone ? ', zone ' + n.zone : '') + (n.self ? ', this page' : '') : n.why || n.state)
      state.classList.toggle('trouble', n.state === 'failed' || n.state === 'silent')
      const values = known
        ? [number(n.slots.served), number(n.entries), n.hits === null ? '–' : percent(n.hits), n.latency === null ? '–' : milliseconds(n.latency), number(n.calls), `${size(own)} of ${size(n.budget)}`]
        : Array(6).fill('–')
      values.forEach((v, i) => text(texts[i], v))
      moving.parentElement.hidden = !known || done === 1 || !Object.keys(n.backing ?? {}).length
      moving.style.width = done * 100 + '%'
      text(mapped, known && n.mapped_bytes ? `${size(n.mapped_bytes)} off heap` : '')
      full.parentElement.hidden = !known
      full.style.width = own / n.budget * 100 + '%'
    }]
  })
}

function showHot(s) {
  const hot = s.hot ?? []
  const most = hot[0]?.reads
  list($('#hot tbody'), hot, k => [k.cache, k.slot, k.key], k => {
    const reads = make('span'), fill = make('i'), owner = make('td')
    const row = make('tr', {}, make('td', { className: 'key', textContent: k.key === '…' ? '(masked)' : k.key }), make('td', { textContent: k.cache }), owner,
      make('td', {}, make('span', { className: 'reads' }, make('span', { className: 'bar' }, fill), reads)))
    return [row, k => {
      text(reads, number(k.reads))
      fill.style.width = k.reads / most * 100 + '%'
      if (owner.textContent !== k.owner) owner.replaceChildren(nodeName(k.owner))
    }]
  })
  $('#hot table').hidden = !hot.length
  const hint = hot.some(k => k.key.endsWith('…')) ? 'Keys are masked. To see the keys of a cache in full, name it in -show-keys (Options.ShowKeysOf).' : ''
  prose($('#hot .note'), hot.length ? hint : 'No key of a shared cache is read often. Keys are counted while this page is open.')
}

function showEvents(s) {
  const events = (s.events ?? []).toReversed()
  list($('#events ol'), events, e => [e.at, e.kind, e.name], e => [make('li', {},
    make('time', { textContent: clock(e.at), dateTime: new Date(e.at).toISOString() }),
    make('span', {}, nodeName(e.name), e.why ? ` dropped: ${e.why}` : ` ${e.kind}`))])
  $('#events .note').hidden = events.length > 0
}

function showVerdict(section, v) {
  section.className = 'verdict ' + v.level
  text(section.querySelector('h2'), v.title)
  prose(section.querySelector('.text'), v.text)
}

function showVerdicts(s) {
  showVerdict($('#freshness'), s.freshness)
  if (s.verify) showVerdict($('#verify'), s.verify) // an older node sends none
  $('#verify').hidden = !s.verify?.title
  showVerdict($('#safety'), s.safety)
  showVerdict($('#zones'), s.zones)
  $('#zones').hidden = !s.zones.title
  const progress = $('#safety progress')
  progress.hidden = s.safety.level !== 'busy'
  progress.value = s.safety.part
  $('#strip').hidden = s.freshness.level === 'off'
  list($('.wrong'), s.wrong ?? [], w => [w.at, w.through, w.found], w => [make('li', {
    textContent: `${clock(w.at)}: ${w.through} returned write ${w.found}, after write ${w.newest} had been acknowledged.`,
  })])
}

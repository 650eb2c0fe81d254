// The headline, the further troubles below it, and the tables of caches.

// During an upgrade a node of an older version may answer this page. It sends none of these.
const olderNode = { level: 'off', title: 'Trouble cannot be seen', text: 'The node that answers this page runs an older version.' }

function showHeadline(s) {
  const headline = s.headline ?? olderNode
  showVerdict($('#headline'), headline)
  showAdvice($('#headline > .advice'), headline)
  prose($('#sizing'), s.sizing ?? '')
  $('#sizing').hidden = !s.sizing
  document.title = `${headline.title} · peercache`
  list($('#troubles'), (s.troubles ?? []).map((v, i) => ({ ...v, i })), v => v.i, () => {
    const title = make('b'), words = make('span'), advice = make('p', { className: 'advice' })
    const item = make('li', {}, title, ' ', words, advice)
    return [item, v => {
      item.className = v.level
      text(title, (v.past ? 'Earlier: ' : '') + v.title + '.')
      prose(words, v.text)
      showAdvice(advice, v)
    }]
  })
}

function showAdvice(element, v) {
  prose(element, v.advice ? 'What to do: ' + v.advice : '')
  element.hidden = !v.advice
}

const cacheFormats = { fill: String, bytes: size, hit_ratio: percent, evicted_share: percent, load_ms: milliseconds }
const plainColumns = [...Object.keys(cacheFormats), 'entries', 'hits', 'misses', 'loads', 'evictions', 'refused', 'changes', 'drops']

function showTable(s) {
  const local = (s.table ?? []).filter(c => c.local), shared = (s.table ?? []).filter(c => !c.local)
  showRows($('#local'), local)
  $('#local').hidden = !local.length
  text($('#local .note'), s.local_note ?? '')
  showRows($('#table'), shared)
  $('#table').hidden = local.length > 0 && !shared.length
  text($('#table-title'), local.length ? 'Shared caches' : 'Caches')
  $('#table .scroll').hidden = !shared.length
  text($('#table .note'), shared.length
    ? 'Entries and memory are those of now, with backups and near copies. The other columns count the last 15 minutes.'
    : s.headline ? 'No cache has entries, or has had a call in the last 15 minutes.' : olderNode.text)
}

function showRows(section, caches) {
  const cacheHeads = [...section.querySelectorAll('th[data-of]')]
  const cacheColumns = cacheHeads.map(th => th.dataset.of)
  list(section.querySelector('tbody'), caches, c => c.name, c => {
    const cells = cacheHeads.map(th => {
      const e = make('td', { className: 'num' })
      e.dataset.label = th.textContent // for small screens, where the head of the table is hidden
      return e
    })
    const name = make('th', { scope: 'row', className: c.name ? '' : 'soft', textContent: c.name || '(others)' })
    const warning = name.appendChild(make('div', { className: 'soft' }))
    const showCells = c => cacheColumns.forEach((column, i) => {
      const format = cacheFormats[column] ?? number
      const isKnown = (c[column] ?? null) !== null
      text(cells[i], isKnown ? format(c[column]) : '–')
      cells[i].classList.toggle('zero', !isKnown || c[column] === 0 && column !== 'hit_ratio')
      const isTrouble = column === 'evictions' ? c.protected === true : !plainColumns.includes(column)
      cells[i].classList.toggle('trouble', c[column] > 0 && isTrouble)
    })
    return [make('tr', {}, name, ...cells), c => {
      text(warning, c.warning ?? '')
      showCells(c)
    }]
  })
}

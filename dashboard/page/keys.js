// The key finder. The key is sent in the body of a request, because addresses are logged.

function showCaches(s) {
  list($('#caches'), s.caches ?? [], name => name, name => [make('option', { value: name })])
}

// A delete may wait for a failover.
const post = (path, target) => request(path, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(target) }, 30)

const result = $('#find .result')

function showPlace(p, target) {
  const copies = p.copies ?? [], silent = p.silent ?? []
  const at = kind => copies.filter(c => c.kind === kind && !c.tombstone).map(c => c.node).sort(byName)
  const value = copies.find(c => !c.tombstone)
  const row = (what, names, none) => names.length || none
    ? [make('dt', {}, what), make('dd', {}, ...names.map(nodeName), names.length ? '' : none)] : []
  const missing = names => names.filter(name => !silent.includes(name) && !copies.some(c => c.node === name && !c.tombstone))
  result.replaceChildren(make('dl', {},
    ...row('Slot', [], number(p.slot)),
    ...row('Value', [], value
      ? size(value.bytes) + (value.expires_in_seconds ? `, for another ${duration(value.expires_in_seconds)}` : '')
      : silent.length ? 'not known: the key may be on a node that does not answer'
      : copies.length ? 'none: it was deleted' : 'none'),
    ...row('Owner', [p.owner]),
    ...row('Backup', p.backups ?? []),
    ...(value ? row('Near copies', at('near'), 'none') : []),
    ...(value ? row('Not there yet', missing([p.owner, ...p.backups ?? []])) : []),
    ...row('No answer from', silent)))
  if (latest?.delete && (value || silent.length)) {
    const button = make('button', { type: 'button', className: 'danger', textContent: 'Delete…' })
    button.addEventListener('click', () => remove(target))
    result.append(button)
  }
}

const tell = (words, className = '') => result.replaceChildren(make('p', { className }, words))

// Only the latest search or delete may fill the result.
let newest = 0

$('#find form').addEventListener('submit', async e => {
  e.preventDefault()
  const form = e.target.elements
  const target = { cache: form.cache.value, key: form.key.value }
  const own = ++newest
  tell('Searching…')
  try {
    const place = await post('find', target)
    if (own === newest) showPlace(place, target)
  } catch (err) {
    if (own !== newest) return
    tell(err.refused ? `The key was not looked up: ${err.message}.` : `The search has failed, so the key may be there: ${err.message}.`, 'error')
  }
})

const nameOf = target => [make('bdi', {}, target.cache), ' / ', make('bdi', {}, target.key)]

function remove(target) {
  const sure = $('#sure')
  sure.querySelector('code').replaceChildren(...nameOf(target))
  sure.returnValue = ''
  sure.addEventListener('close', async () => {
    if (sure.returnValue !== 'delete') return
    $('#find form').elements.key.focus() // the button that has it goes away
    const own = ++newest
    const report = (words, className = '') => own === newest
      ? tell(words, className)
      : $('#find .late').append(make('p', { className }, make('code', {}, ...nameOf(target)), ': ', words))
    try {
      tell('Deleting…')
      await post('delete', target)
      report('Deleted on all nodes.')
    } catch (err) {
      report(err.refused ? `Nothing was deleted: ${err.message}.` : `The key may still be there: ${err.message}. Try again.`, 'error')
    }
  }, { once: true })
  sure.showModal()
}

document.addEventListener('keydown', e => {
  if (e.key !== '/' || e.ctrlKey || e.metaKey || e.altKey || e.target.matches('input') || $('dialog[open]')) return
  e.preventDefault()
  const form = $('#find form').elements
  const field = form.cache.value ? form.key : form.cache
  $('#find').open = true
  field.focus()
})

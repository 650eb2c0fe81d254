// The key finder. The key is sent in the body of a request, because addresses are logged.

function showCaches(s) {
  list($('#caches'), s.caches ?? [], name => name, name => [make('option', { value: name })])
}

async function post(path, target) {
  const answer = await request(path, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(target) })
  if (answer.status === 204) return null
  const body = await answer.json().catch(() => ({ error: `the server answered ${answer.status}` }))
  if (!answer.ok) throw new Error(body.error)
  return body
}

const result = $('#find .result')

function showPlace(p, target) {
  const copies = p.copies ?? []
  const at = kind => copies.filter(c => c.kind === kind && !c.tombstone).map(c => c.node).sort(byName)
  const value = copies.find(c => !c.tombstone)
  const row = (what, names, none) => names.length || none
    ? [make('dt', { textContent: what }), make('dd', {}, ...names.map(nodeName), names.length ? '' : none)] : []
  const missing = names => names.filter(name => !copies.some(c => c.node === name && !c.tombstone))
  result.replaceChildren(make('dl', {},
    ...row('Slot', [], number(p.slot)),
    ...row('Value', [], value
      ? size(value.bytes) + (value.expires_in_seconds ? `, for another ${duration(value.expires_in_seconds)}` : '')
      : copies.length ? 'none: it was deleted' : 'none'),
    ...row('Owner', [p.owner]),
    ...row('Backup', p.backups ?? []),
    ...(value ? row('Near copies', at('near'), 'none') : []),
    ...(value ? row('Not there yet', missing([p.owner, ...p.backups ?? []])) : []),
    ...row('No answer from', p.silent ?? [])))
  if (latest?.delete && value) {
    const button = make('button', { type: 'button', className: 'danger', textContent: 'Delete…' })
    button.addEventListener('click', () => remove(target))
    result.append(button)
  }
}

function complain(err) {
  result.replaceChildren(make('p', { className: 'error', textContent: err.message }))
}

$('#find form').addEventListener('submit', async e => {
  e.preventDefault()
  const form = e.target.elements
  const target = { cache: form.cache.value, key: form.key.value }
  try {
    showPlace(await post('find', target), target)
  } catch (err) {
    complain(err)
  }
})

function remove(target) {
  const sure = $('#sure')
  text(sure.querySelector('code'), `${target.cache} / ${target.key}`)
  sure.returnValue = ''
  sure.addEventListener('close', async () => {
    if (sure.returnValue !== 'delete') return
    try {
      await post('delete', target)
      result.replaceChildren(make('p', { textContent: 'Deleted on all nodes.' }))
    } catch (err) {
      complain(err)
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

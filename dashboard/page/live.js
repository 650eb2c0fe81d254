// The page asks for the state every second while it can be seen. Otherwise it only keeps its tab's title true.

const EVERY = 1000, EVERY_IF_HIDDEN = 10_000
const LONGEST_TOKEN = 64_000 // servers refuse that, but a browser fails to store or send a much longer one
let mark = 0, self = '', lastAnswer = 0, timer = 0, asking = false

// request returns the JSON of an answer, or throws an error in plain words. Its field refused says that nothing was done.
// It sends the token, if the server wants one. A token in a header and not in a cookie cannot be used by pages of other sites.
async function request(path, options = {}, seconds = 5) {
  const token = sessionStorage.getItem('peercache-token')
  if (/[^ -~]/.test(token ?? '')) { // fetch would throw
    await login('That token has curly quotes, or another character that no token has. Enter it without them.')
    return request(path, options, seconds)
  }
  const headers = { ...options.headers, ...(token ? { Authorization: 'Bearer ' + token } : {}) }
  const answer = await fetch(path, { ...options, headers, signal: AbortSignal.timeout(seconds * 1000) }).catch(err => {
    throw new Error(err.name === 'TimeoutError' ? `the server has not answered within ${seconds} s` : 'the server cannot be reached')
  })
  const isTooLong = answer.status === 431 || answer.status === 400 && answer.headers.get('Content-Type') !== 'application/json' // Go, nginx
  if (answer.status === 401 || token && isTooLong) {
    await login(token ? 'The server has refused that token.' : '')
    return request(path, options, seconds)
  }
  if (answer.status === 204) return null
  const body = await answer.json().catch(() => null) // a proxy answers with a page of its own
  if (answer.ok && body) return body
  if (typeof body?.error !== 'string') throw new Error(`the answer has the status ${answer.status}, and is not from the dashboard`)
  throw Object.assign(new Error(body.error), { refused: answer.status < 500 })
}

function login(complaint) {
  const dialog = $('#login'), field = dialog.querySelector('input')
  field.value = ''
  text(dialog.querySelector('.error'), complaint)
  if (!dialog.open) dialog.showModal()
  return new Promise(done => dialog.addEventListener('close', () => {
    sessionStorage.setItem('peercache-token', field.value.trim().slice(0, LONGEST_TOKEN))
    done()
  }, { once: true }))
}

async function refresh() {
  if (asking) return
  asking = true
  clearTimeout(timer)
  try {
    if (document.hidden) entitle((await request('verdict')).conditions[0]?.title ?? 'No trouble now')
    else await update()
  } catch (err) {
    entitle('No contact')
    contact('no contact', `This page has no contact with its node: ${err.message}.` + (lastAnswer ? ` What it shows is from ${clock(lastAnswer)}.` : ''))
  } finally {
    asking = false
    timer = setTimeout(refresh, document.hidden ? EVERY_IF_HIDDEN : EVERY)
  }
}

async function update() {
  const s = await request('state?since=' + mark)
  if (s.self !== self) { // another node answers now: it may have other points
    if (self) series.clear()
    const again = mark > 0
    self = s.self
    mark = 0
    if (again) return
  }
  mark = s.mark
  lastAnswer = Date.now()
  show(s)
  contact(s.starting ? 'not serving' : 'live')
}

function contact(words, alarm = '') {
  text($('#contact'), words)
  text($('#lost'), alarm)
  document.body.classList.toggle('away', alarm !== '')
}

function show(s) {
  document.body.classList.toggle('starting', s.starting === true)
  if (s.starting) {
    text($('#self'), `${s.self} is starting`)
    showHeadline(s)
    return
  }
  document.body.classList.toggle('only-local', s.only_local === true)
  s.nodes.sort((a, b) => byName(a.name, b.name))
  for (const n of s.nodes) colour(n.name)
  const serving = s.nodes.filter(n => n.state === 'alive').length
  text($('#self'), `${serving} ${serving === 1 ? 'node' : 'nodes'}, as ${s.self} sees them`)
  takePoints(s)
  showHeadline(s)
  showVerdicts(s)
  showRing(s)
  showNodes(s)
  showTable(s)
  showCharts(s)
  showHot(s)
  showEvents(s)
  showCaches(s)
}

// Open details stay open after a reload.
for (const details of document.querySelectorAll('details')) {
  details.open = sessionStorage.getItem('peercache-' + details.id) === 'true'
  details.addEventListener('toggle', () => sessionStorage.setItem('peercache-' + details.id, details.open))
}
document.addEventListener('visibilitychange', refresh)
refresh()

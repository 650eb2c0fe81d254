// The page asks for the state every second while it can be seen.

const EVERY = 1000
let mark = 0, self = '', lastAnswer = Date.now(), timer = 0, asking = false

// request is fetch with the token, if the server wants one. A token in a header and not in a cookie
// cannot be used by pages of other sites.
async function request(path, options = {}) {
  const token = sessionStorage.getItem('peercache-token')
  const headers = { ...options.headers, ...(token ? { Authorization: 'Bearer ' + token } : {}) }
  const answer = await fetch(path, { ...options, headers, signal: AbortSignal.timeout(5000) })
  if (answer.status !== 401) return answer
  await login()
  return request(path, options)
}

function login() {
  const dialog = $('#login'), field = dialog.querySelector('input')
  field.value = ''
  if (!dialog.open) dialog.showModal()
  return new Promise(done => dialog.addEventListener('close', () => {
    sessionStorage.setItem('peercache-token', field.value.trim())
    done()
  }, { once: true }))
}

async function refresh() {
  if (asking || document.hidden) return
  asking = true
  clearTimeout(timer)
  try {
    const answer = await request('state?since=' + mark)
    if (!answer.ok) throw new Error((await answer.json()).error)
    const s = await answer.json()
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
  } catch (err) {
    contact(err instanceof TypeError || err.name === 'TimeoutError' ? `no answer since ${clock(lastAnswer)}` : err.message, true)
  } finally {
    asking = false
    timer = setTimeout(refresh, EVERY)
  }
}

function contact(words, lost = false) {
  text($('#contact'), words)
  $('#contact').classList.toggle('lost', lost)
  document.body.classList.toggle('away', lost)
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

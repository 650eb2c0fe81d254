// The files of this directory are one script, in the order of page.go. It makes elements one by one
// and never from text, so no name or key can bring a script with it.

const $ = selector => document.querySelector(selector)

// printable escapes controls, as words.Printable does. All text gets into the page through it.
const controls = /(?![\u200c\u200d\u{e0020}-\u{e007f}])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu
const printable = words => words.replace(controls, c => '\\u' + c.codePointAt(0).toString(16).padStart(4, '0'))

function make(tag, properties, ...children) {
  const e = Object.assign(document.createElement(tag), properties)
  e.append(...children.map(child => typeof child === 'string' ? printable(child) : child))
  return e
}

function draw(tag, attributes) {
  const e = document.createElementNS('http://www.w3.org/2000/svg', tag)
  for (const [name, value] of Object.entries(attributes)) e.setAttribute(name, value)
  return e
}

// list shows items as the children of an element. It makes a child only for a new item, so that
// nothing that is selected or focused goes away. create returns the child and what updates it.
const updates = new WeakMap()
function list(parent, items, id, create) {
  const old = new Map([...parent.children].map(e => [e.dataset.id, e]))
  const unused = new Set(parent.children)
  items.forEach((item, i) => {
    let e = old.get(String(id(item)))
    if (!unused.delete(e)) {
      const [element, update] = create(item)
      e = element
      e.dataset.id = id(item)
      updates.set(e, update)
    }
    updates.get(e)?.(item)
    if (parent.children[i] !== e) parent.insertBefore(e, parent.children[i] ?? null)
  })
  for (const e of unused) e.remove()
}

function text(e, value) {
  value = printable(value)
  if (e.textContent !== value) e.textContent = value
}

// prose is text for sentences that name flags. A line never breaks within a flag.
function prose(e, value) {
  value = printable(value)
  if (e.textContent === value) return
  const isFlag = word => /^\(?-[a-z-]{2,24}\W?$/.test(word)
  e.replaceChildren(...value.split(/( )/).map(word => isFlag(word) ? make('span', { className: 'flag', textContent: word }) : word))
}

const number = n => Math.round(n).toLocaleString('en')
const percent = part => (part === 1 ? '100' : (Math.floor(part * 1000 + 1e-9) / 10).toFixed(1)) + '%' // as in table.go
const milliseconds = n => (n < 1 ? n.toFixed(2) : n < 10 ? n.toFixed(1) : number(n)) + ' ms'
const clock = ms => new Date(ms).toLocaleTimeString('en-GB')

function size(n) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB']
  let u = 0
  for (; n >= 1024 && u < units.length - 1; u++) n /= 1024
  return (n < 10 && u > 0 ? n.toFixed(1) : Math.round(n)) + ' ' + units[u]
}

function duration(seconds) {
  for (const [unit, length] of [['d', 86400], ['h', 3600], ['min', 60]]) {
    if (seconds >= 2 * length) return Math.round(seconds / length) + ' ' + unit
  }
  return Math.max(1, Math.round(seconds)) + ' s'
}

const byName = (a, b) => a.localeCompare(b, 'en', { numeric: true })

// A node keeps its colour for as long as the page is open.
const colours = new Map()
function colour(name) {
  if (!colours.has(name)) colours.set(name, 'n' + colours.size % 8)
  return colours.get(name)
}

const nodeName = name => make('span', { className: 'node ' + colour(name) }, make('bdi', {}, name))

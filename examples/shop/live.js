// @ts-check
// Shows the user's name as soon as it changes, in whichever window that was.

/** @type {EventSource | undefined} */
let changes;

function follow() {
  changes?.close(); // a hidden page gives its connection back
  if (document.hidden) return;
  changes = new EventSource("/live");
  changes.onmessage = (event) => {
    const hello = document.querySelector("#hello");
    if (hello) hello.textContent = `Hello ${JSON.parse(event.data).Name}`;
  };
}

document.addEventListener("visibilitychange", follow);
follow();

export {};

// @ts-check
// Waits for the end of the session, and then takes the user's data off the page.

/** @returns {Promise<boolean>} */
async function hasEnded() {
  // A browser has few connections to a host, so a hidden page gives its own back.
  const hidden = new AbortController();
  const { signal } = hidden;
  document.addEventListener("visibilitychange", () => hidden.abort(), { signal });
  try {
    const answer = await fetch("/ended", { signal });
    return answer.status === 200 && (await answer.text()) === "ended";
  } catch {
    return false; // a replica that fails is no logout
  } finally {
    hidden.abort();
  }
}

while (document.hidden || !(await hasEnded())) {
  await new Promise((resolve) => setTimeout(resolve, 500));
}
document.body.innerHTML = `<h1 id="ended" role="alert">Your session has ended</h1><p><a href="/">Log in again</a></p>`;

export {};

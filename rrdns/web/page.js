// Fetches the page again and replaces its main element. Without this script, the browser reloads
// the whole page.
"use strict";
const seconds = 5;
let last = Date.now();
async function refresh() {
  if (document.hidden) return;
  try {
    const reply = await fetch(location.href, {cache: "no-store"});
    if (!reply.ok) throw new Error(reply.status);
    const fresh = new DOMParser().parseFromString(await reply.text(), "text/html");
    for (const open of document.querySelectorAll("details[open]")) {
      const again = fresh.getElementById(open.id);
      if (again) again.open = true;
    }
    document.querySelector("main").replaceWith(fresh.querySelector("main"));
    document.title = fresh.title;
    last = Date.now();
    document.getElementById("stale").textContent = "";
  } catch {
    const age = Math.round((Date.now() - last) / 1000);
    document.getElementById("stale").textContent = `No response from the server for ${age} s: this page is out of date.`;
  }
}
setInterval(refresh, seconds * 1000);
document.addEventListener("visibilitychange", refresh);

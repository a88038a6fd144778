// Adds a transcript, hints and a history to the prompt. Lines may contain passwords, so nothing is stored.
"use strict";
const line = document.getElementById("line"), transcript = document.getElementById("transcript"), hints = document.getElementById("hints");
const topics = [...document.querySelectorAll("#help .topic")].sort((a, b) => a.dataset.name.localeCompare(b.dataset.name));
const maxHints = 6, maxExchanges = 100;
const earlier = [];
let recalled = 0; // index into earlier
let running = Promise.resolve(); // lines run in the order in which they were entered

// note returns a transcript entry that contains only text.
function note(text, tone) {
  return Object.assign(document.createElement("pre"), {className: "exchange " + tone, textContent: text});
}

// send posts a form, and returns the entry for the transcript.
async function send(body) {
  body.set("fragment", "yes");
  try {
    const response = await fetch(location.origin + location.pathname, {method: "POST", body});
    const answer = new DOMParser().parseFromString(await response.text(), "text/html");
    return answer.querySelector(".exchange") ?? note(answer.querySelector(".failure").textContent, "bad");
  } catch {
    return note("The node did not answer. The command may have run.", "bad");
  }
}

// matches returns the commands that match what has been typed so far.
function matches() {
  const typed = line.value.trimStart().replace(/\s+/g, " ").toUpperCase();
  return topics.filter(({dataset: {name}}) => typed && (name.startsWith(typed) || typed.startsWith(name + " ")));
}

function showHints() {
  hints.replaceChildren(...matches().slice(0, maxHints).map(topic => topic.cloneNode(true)));
}

document.addEventListener("submit", event => {
  event.preventDefault();
  const body = new URLSearchParams(new FormData(event.target, event.submitter));
  const waiting = note(body.get("line") + " …", "faint");
  if (event.target === line.form) {
    recalled = earlier.push(line.value);
    line.value = "";
    showHints();
  }
  event.target.closest(".exchange")?.remove(); // a confirmation can be used only once
  transcript.append(waiting);
  if (transcript.children.length > maxExchanges) transcript.firstElementChild.remove();
  line.focus();
  running = running.then(async () => {
    waiting.replaceWith(await send(body));
    transcript.scrollTop = transcript.scrollHeight;
  });
});

transcript.addEventListener("click", event => {
  if (!event.target.matches(".cancel")) return;
  event.preventDefault();
  event.target.closest(".exchange").remove();
  line.focus();
});

line.addEventListener("input", showHints);
line.addEventListener("keydown", event => {
  const step = {ArrowUp: -1, ArrowDown: 1}[event.key], name = matches()[0]?.dataset.name;
  if (step) {
    recalled = Math.max(0, Math.min(earlier.length, recalled + step));
    line.value = earlier[recalled] ?? "";
  } else if (event.key === "Tab" && !event.shiftKey && name?.length >= line.value.length) {
    line.value = name + " ";
  } else {
    return;
  }
  event.preventDefault();
  showHints();
});

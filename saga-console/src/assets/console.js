// Makes pages follow what happens, and the keyboard useful. Decides nothing: without it everything works, after a reload.
// It never replaces a part of the page in which somebody writes or has something open.
"use strict";

const PACE = 5000, SOON = 700;
const stale = document.getElementById("stale");

function say(words) {
  if (!stale) return;
  stale.firstElementChild.textContent = words;
  stale.lastElementChild.href = location.href;
  stale.hidden = !words;
}

const ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;
const ZONE_NAME = new Intl.DateTimeFormat(undefined, { timeZoneName: "short" });

/** Turns the times of a page, which come in UTC, into those of this browser. An age has its time as its title. */
function localize(page) {
  for (const time of page.querySelectorAll("time[datetime]")) {
    const at = new Date(time.dateTime);
    if (isNaN(at)) continue;
    const shifted = new Date(at - at.getTimezoneOffset() * 60000).toISOString();
    const zone = ZONE_NAME.formatToParts(at).find((part) => part.type === "timeZoneName").value;
    const local = { day: shifted.slice(0, 10), clock: shifted.slice(11, 23), whole: `${shifted.slice(0, 10)} ${shifted.slice(11, 19)} ${zone}` };
    if (time.dataset.local) time.textContent = local[time.dataset.local];
    else time.title = local.whole;
  }
}
localize(document);

// Days and hours are meant in the zone of this browser, unless the address has a zone, or days without one.
if (ZONE && ZONE !== "Etc/Unknown" && !["zone", "from", "until"].some((name) => new URLSearchParams(location.search).get(name))) {
  for (const field of document.querySelectorAll("[data-filter] [name=zone]")) field.defaultValue = ZONE;
  for (const link of document.querySelectorAll("a[data-zone]")) link.search += `${link.search ? "&" : ""}zone=${encodeURIComponent(ZONE)}`;
}

/** Whether somebody is at work in this part: a field has the focus or was changed, or a form is open. */
function isInUse(part) {
  const active = document.activeElement;
  if (active && part.contains(active) && active.matches("input, textarea, select, summary, button")) return true;
  const selected = document.getSelection();
  if (selected && !selected.isCollapsed && part.contains(selected.anchorNode)) return true;
  return [...part.querySelectorAll("details[open] > form, form")].some((form) =>
    (form.parentElement.matches("details[open]")) ||
    [...form.elements].some(isChanged));
}

function isChanged(field) {
  if (field.type === "checkbox" || field.type === "radio") return field.checked !== field.defaultChecked;
  return field.type !== "hidden" && "defaultValue" in field && field.value !== field.defaultValue;
}

/** Whether both are the same but for the keys of their forms, which are new on each page. */
function isSame(old, fresh) {
  const [one, other] = [old, fresh].map((part) => part.cloneNode(true));
  for (const key of [...one.querySelectorAll("[name=once]"), ...other.querySelectorAll("[name=once]")]) key.removeAttribute("value");
  return one.isEqualNode(other);
}

/** Puts the new one in the place of the old one; what was unfolded stays so. */
function replace(old, fresh) {
  const open = [...old.querySelectorAll("details[open]")].map((details) => [...old.querySelectorAll("details")].indexOf(details));
  const focused = old.contains(document.activeElement) && document.activeElement.getAttribute("href");
  const scrolled = [...old.querySelectorAll(".drawing")].map((drawing) => drawing.scrollLeft);
  old.replaceWith(fresh);
  const folded = fresh.querySelectorAll("details");
  open.forEach((index) => { if (folded[index]) folded[index].open = true; });
  fresh.querySelectorAll(".drawing").forEach((drawing, index) => { drawing.scrollLeft = scrolled[index] || 0; });
  if (focused) fresh.querySelector(`a[href="${CSS.escape(focused)}"]`)?.focus({ preventScroll: true });
}

async function look() {
  const parts = [...document.querySelectorAll("[data-live]")];
  if (!parts.length || document.hidden) return;
  let answer;
  try {
    answer = await fetch(location.href, { headers: { "x-by-itself": "yes" }, redirect: "manual", cache: "no-store" });
  } catch {
    return say("The console does not answer. This page may be out of date.");
  }
  if (answer.status === 401) return say("You are logged out.");
  if (!answer.ok && answer.status !== 409) return say("The console has an error. This page may be out of date.");
  const page = new DOMParser().parseFromString(await answer.text(), "text/html");
  localize(page);
  let moved = false;
  for (const old of parts) {
    const fresh = page.getElementById(old.id);
    if (!fresh || isSame(old, fresh)) continue;
    if (isInUse(old)) {
      moved ||= (old.dataset.length || "") !== (fresh.dataset.length || "");
      continue;
    }
    replace(old, document.importNode(fresh, true));
  }
  say(moved ? "This has changed since you began to write. The console checks what you send against the new state."
 : "");
}

// On a telephone a list comes before its filter.
if (matchMedia("(max-width: 60rem)").matches) {
  for (const filters of document.querySelectorAll(".filters:not([data-used])")) filters.open = false;
}

// An answer to something that was sent belongs to that one request: the address is that of the form, and cannot be read.
const isReadable = !document.querySelector("main > .notice.bad[role=alert]");
function again() {
  setTimeout(async () => { await look(); again(); }, document.querySelector("[data-soon]") ? SOON : PACE);
}
if (isReadable) again();

// Only one thing is sent, however often somebody presses; and a filter has only what is filled in.
addEventListener("submit", (event) => {
  const form = event.target;
  if (form.method === "post") {
    if (form.dataset.sent) return event.preventDefault();
    form.dataset.sent = "yes";
  } else {
    for (const field of form.elements) if (field.name && !field.value) field.disabled = true;
  }
});
addEventListener("pageshow", () => {
  for (const form of document.forms) {
    delete form.dataset.sent;
    for (const field of form.elements) field.disabled = false;
  }
});
addEventListener("change", (event) => {
  if (event.target.matches("[data-filter] select, [data-filter] input[type=checkbox]")) event.target.form.requestSubmit();
});

addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  if (event.key === "Escape" && event.target.matches("#search")) return event.target.blur();
  if (event.target.matches("input:not([type=checkbox]), textarea, select")) return;
  if (event.key === "/") {
    event.preventDefault();
    document.getElementById("search")?.focus();
  }
  if (event.key === "?") document.getElementById("keys")?.togglePopover();
  if (event.key === "x") event.target.closest("[data-row]")?.querySelector(".box input")?.click();
  if (event.key === "j" || event.key === "k") {
    const lines = [...document.querySelectorAll("[data-row] .what a")];
    const at = lines.findIndex((line) => line.closest("[data-row]").contains(document.activeElement));
    const next = event.key === "j" ? at + 1 : Math.max(at - 1, 0);
    lines[Math.min(next, lines.length - 1)]?.focus();
  }
});

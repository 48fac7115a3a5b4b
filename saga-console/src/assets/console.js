// Live updates, local times and keyboard shortcuts. Every page also works without this script, but must then be
// reloaded by hand. A section is never replaced while the user is editing it or has a form open in it.
"use strict";

const POLL_MS = 5000, FAST_POLL_MS = 700;
const stale = document.getElementById("stale");

/** Shows a warning above the page. An empty message hides it. */
function showWarning(message) {
  if (!stale) return;
  stale.firstElementChild.textContent = message;
  stale.lastElementChild.href = location.href;
  stale.hidden = !message;
}

const ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;
const ZONE_NAME = new Intl.DateTimeFormat(undefined, { timeZoneName: "short" });

/** Converts the page's UTC times to the browser's time zone. A relative time gets the local time as its tooltip. */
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

// Date filters default to the browser's time zone, unless the URL already has a zone, or has dates without one.
if (ZONE && ZONE !== "Etc/Unknown" && !["zone", "from", "until"].some((name) => new URLSearchParams(location.search).get(name))) {
  for (const field of document.querySelectorAll("[data-filter] [name=zone]")) field.defaultValue = ZONE;
  for (const link of document.querySelectorAll("a[data-zone]")) link.search += `${link.search ? "&" : ""}zone=${encodeURIComponent(ZONE)}`;
}

/** Returns whether the section has a focused or edited control, selected text, or an expanded form. */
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

/** Compares two sections, ignoring the one-time form keys, which differ on every load. */
function isSame(old, fresh) {
  const [one, other] = [old, fresh].map((part) => part.cloneNode(true));
  for (const key of [...one.querySelectorAll("[name=once]"), ...other.querySelectorAll("[name=once]")]) key.removeAttribute("value");
  return one.isEqualNode(other);
}

/** Replaces a section, and restores its expanded details, scroll positions and focused link. */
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

async function refresh() {
  const parts = [...document.querySelectorAll("[data-live]")];
  if (!parts.length || document.hidden) return;
  let response;
  try {
    response = await fetch(location.href, { headers: { "x-by-itself": "yes" }, redirect: "manual", cache: "no-store" });
  } catch {
    return showWarning("The console is not responding. This page may be out of date.");
  }
  if (response.status === 401) return showWarning("You are logged out.");
  if (!response.ok && response.status !== 409) return showWarning("The console returned an error. This page may be out of date.");
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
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
  showWarning(moved ? "This page has changed since you started typing. Your input will be checked against the new state." : "");
}

// On a phone, collapse unused filters so that the list is visible first.
if (matchMedia("(max-width: 60rem)").matches) {
  for (const filters of document.querySelectorAll(".filters:not([data-used])")) filters.open = false;
}

// Do not poll an error page or an unfinished form: it is the response to a POST, and its URL may not support GET.
const canPoll = !document.querySelector("main > .notice.bad[role=alert], [data-posted]");
function schedulePoll() {
  setTimeout(async () => { await refresh(); schedulePoll(); }, document.querySelector("[data-soon]") ? FAST_POLL_MS : POLL_MS);
}
if (canPoll) schedulePoll();

// Submit a POST form only once, however often it is clicked, and keep empty filter fields out of the URL.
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

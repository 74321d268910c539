// Keeps an open page current. The server says when something has changed, htmx fetches the page again,
// and idiomorph changes only what differs.

const retryPause = 2_000;
const maxSilence = 15_000; // the server sends an event every 5 s

const byID = (id) => document.getElementById(id);
let stream, streamOpenedAt, isRelaying, reconnectTimer, updatedAt = Date.now(), shownAt = Date.now();

// Browsers allow six connections to a server, and a vote needs one. So hidden tabs have no stream, and of
// several windows only the one with the newest stream keeps it, and relays its events.
const otherWindows = new BroadcastChannel(document.baseURI);

function connect() {
  disconnect();
  if (document.hidden) return;
  stream = new EventSource(location.href);
  streamOpenedAt = Date.now() + Math.random(); // never the same in two windows
  stream.onmessage = () => {
    isRelaying = true;
    otherWindows.postMessage({ streamOpenedAt });
    handleChange();
  };
  stream.onerror = () => {
    disconnect();
    reconnectIn(retryPause);
  };
  reconnectIn(maxSilence);
}

function disconnect() {
  stream?.close();
  clearTimeout(reconnectTimer);
  if (isRelaying) otherWindows.postMessage({ hasEnded: true });
  isRelaying = false;
}

otherWindows.onmessage = ({ data }) => {
  if (document.hidden) return;
  if (data.hasEnded) {
    if (!isRelaying) connect();
    return;
  }
  if (data.streamOpenedAt > streamOpenedAt) {
    isRelaying = false;
    disconnect();
  }
  handleChange();
};

function handleChange() {
  reconnectIn(maxSilence);
  fetchPage();
}

// Fetching the page shows whether the server is gone, or a proxy only holds back the stream.
function reconnectIn(delay) {
  clearTimeout(reconnectTimer);
  reconnectTimer = setTimeout(() => {
    fetchPage();
    connect();
  }, delay);
}

function fetchPage() {
  htmx.trigger(document.body, "changed");
}

function showConnection(isLost) {
  const banner = byID("connection");
  if (isLost && banner.hidden) {
    banner.querySelector("strong").textContent = `No connection since ${byID("updated").textContent}.`;
  }
  banner.hidden = !isLost || !byID("expired").hidden; // a server that asks for a login isn't gone
}

// The same as countdown.Text on the server.
function formatCountdown(seconds) {
  const minutes = Math.floor(seconds / 60), twoDigits = (n) => String(n % 60).padStart(2, "0");
  if (minutes >= 60) return `${Math.floor(minutes / 60)} h ${twoDigits(minutes)} min`;
  return minutes > 0 ? `${minutes} min ${twoDigits(seconds)} s` : `${seconds} s`;
}

// Counts from the server's figure, so this device's clock may be wrong.
function secondsLeft(countdown) {
  return Math.max(0, countdown.dataset.left - Math.round((Date.now() - updatedAt) / 1000));
}

// Screen readers hear a question when it appears, at half time, and in its last minute.
let spokenOccasion;
function speakQuestion() {
  const form = document.querySelector(".votes"), countdown = document.querySelector("[data-total]");
  if (!form || !countdown) return;
  const left = secondsLeft(countdown), occasion = [form.id, left <= countdown.dataset.total / 2, left <= 60].join();
  if (occasion !== spokenOccasion) byID("spoken").textContent = `${byID("headline").textContent}. ${countdown.parentNode.textContent}.`;
  spokenOccasion = occasion;
}

setInterval(() => {
  for (const countdown of document.querySelectorAll("[data-left]")) countdown.textContent = formatCountdown(secondsLeft(countdown));
  const hadTimeToUpdate = !document.hidden && Date.now() - shownAt > retryPause;
  if (hadTimeToUpdate && Date.now() - updatedAt > maxSilence + retryPause) showConnection(true);
  speakQuestion();
}, 1000);

setInterval(() => document.hidden && fetchPage(), 30_000); // for the tab's title

// An update leaves alone what the viewer has opened or typed.
Idiomorph.defaults.callbacks.beforeAttributeUpdated = (name) => name !== "open";
Idiomorph.defaults.callbacks.beforeNodeMorphed = (node) => !node.matches?.(".filter:focus-within, .filter.edited");
document.addEventListener("input", ({ target }) => target.form?.classList.add("edited"));

document.addEventListener("htmx:beforeSwap", ({ detail }) => {
  if (!detail.serverResponse.includes('<div id="page">')) { // such as a proxy's login page
    detail.shouldSwap = false;
    detail.isError = true;
  }
});
document.addEventListener("htmx:afterRequest", ({ detail }) => {
  if (detail.successful) updatedAt = Date.now();
  byID("expired").hidden = detail.xhr.status !== 401;
  showConnection(!detail.successful);
});
document.addEventListener("visibilitychange", () => {
  shownAt = Date.now();
  if (!document.hidden) fetchPage();
  connect();
});
connect();

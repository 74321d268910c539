// Buttons and plots on a page that changes while it is used.

// After a vote, reloading the page must not send it again.
history.replaceState(null, "");

// If other buttons appear under a finger that is already moving, its press must not count. Not only updates
// move them: so does the note about the connection.
const reactionTime = 1_000;
const listButtons = () => [...document.querySelectorAll(".votes button")].map((b) => [b.id, b.firstChild.data, b.offsetTop]).join();
let knownButtons = listButtons(), buttonsChangedAt = -Infinity;
const rememberButtons = () => (knownButtons = listButtons());

new MutationObserver(() => {
  if (listButtons() !== knownButtons) buttonsChangedAt = performance.now();
  rememberButtons();
}).observe(document.body, { subtree: true, childList: true, characterData: true, attributeFilter: ["hidden"] });
addEventListener("resize", rememberButtons);
document.fonts.addEventListener("loadingdone", rememberButtons);

document.addEventListener("submit", (event) => {
  if (!event.target.matches(".votes") || performance.now() - buttonsChangedAt > reactionTime) return;
  event.preventDefault();
  const refusal = document.getElementById("refusal");
  refusal.textContent = "The page changed just as you pressed, so nothing was sent. Check it, then press again.";
  refusal.hidden = false;
});

// The arrow keys move through the values that a pointer shows.
let chosenValue = Infinity;

function markChosenValue() {
  document.querySelector(".at.on")?.classList.remove("on");
  const values = document.querySelectorAll(".readable:focus-visible .at");
  if (values.length === 0) return;
  chosenValue = Math.max(0, Math.min(chosenValue, values.length - 1));
  values[chosenValue].classList.add("on");
  return values[chosenValue].textContent;
}

document.addEventListener("htmx:afterSwap", markChosenValue);
document.addEventListener("focusout", markChosenValue);
document.addEventListener("focusin", () => {
  chosenValue = Infinity;
  markChosenValue();
});
document.addEventListener("keydown", (event) => {
  const step = { ArrowLeft: -1, ArrowRight: 1, Home: -1e6, End: 1e6 }[event.key];
  if (!step || event.altKey || event.metaKey || !event.target.matches(".readable")) return;
  event.preventDefault();
  chosenValue += step;
  document.getElementById("spoken").textContent = markChosenValue() ?? "";
});

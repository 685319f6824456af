// Runs before the page is drawn, so that it never flashes in the other theme.
try {
  const theme = localStorage.getItem("theme");
  if (theme) document.documentElement.dataset.scheme = theme;
} catch {
  // Without storage the system's theme counts.
}

// Keeps the user's place on the page. The browser can't do this by itself because the content loads later.

/** Scrolls to the top after following a link, and to the previous position after going back or forward. */
export function keepScrollPosition(): void {
  history.scrollRestoration = 'manual'
  let pendingY: number | null = null

  const scrollToPending = () => {
    if (pendingY !== null) {
      scrollTo(0, pendingY)
    }
  }

  // Continue restoring the position while the content loads, until the user takes over.
  new ResizeObserver(scrollToPending).observe(document.body)
  for (const name of ['pointerdown', 'keydown', 'wheel']) {
    addEventListener(name, () => (pendingY = null))
  }

  addEventListener('click', () => history.replaceState({ scrollY }, ''), { capture: true })
  addEventListener('hashchange', () => {
    pendingY = (history.state as { readonly scrollY: number } | null)?.scrollY ?? null
    scrollTo(0, pendingY ?? 0)
  })
}

/** Moves the keyboard focus to the main content if the focused element is removed, such as a button after its action. */
export function keepFocus(): void {
  let focused: Node | null = null
  addEventListener('focusin', ({ target }) => (focused = target instanceof Node ? target : null))

  new MutationObserver(() => {
    if (focused?.isConnected === false && document.activeElement === document.body) {
      document.querySelector('main')?.focus({ preventScroll: true })
    }
  }).observe(document.body, { childList: true, subtree: true })
}

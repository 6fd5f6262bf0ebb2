import type { BrowserSession } from "../../../http/browser-session.ts"

declare global {
  /** The build puts its script into the page. */
  const session: BrowserSession
}

export const hasToken = (): boolean => session.token() !== null

export const authorization = (): string | null => (hasToken() ? `Bearer ${session.token()}` : null)

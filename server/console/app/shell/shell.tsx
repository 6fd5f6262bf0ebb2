import { Component, type ReactNode, Suspense, useEffect } from "react"
import { useLocation } from "wouter"
import { connection } from "../api/follow.ts"
import { AddressNames, useAddressNames } from "../api/names.ts"
import { useStore } from "../api/store.ts"
import { Button } from "../ui/button.tsx"
import { Loading } from "../ui/loaded.tsx"
import { Notice } from "../ui/notice.tsx"
import { Page } from "../ui/page.tsx"
import { Toasts } from "../ui/toast.tsx"
import { useRefreshOnChanges } from "./changes.ts"
import { focusHeading, useKeptFocus } from "./focus.ts"
import { Navigation } from "./navigation.tsx"
import { Pages } from "./pages.tsx"
import "./shell.css"

/** Whether the server has been away since the console was loaded. */
let wasLost = false
connection.subscribe(() => (wasLost ||= connection.get() === "lost"))

/**
 * Stands in for a page that has failed, as one does while the server is away, and after an upgrade has replaced its
 * files. Browsers never fetch a failed module again, so it reloads the console when the server is back. That happens
 * once for each outage, so a page that fails for another reason causes no loop.
 */
const FailedPage = ({ error }: { readonly error: unknown }) => {
  const state = useStore(connection)
  useEffect(() => {
    if (state === "connected" && wasLost) location.reload()
  }, [state])
  return (
    <Page title="This page cannot be shown">
      <Notice tone="bad" action={<Button onPress={() => location.reload()}>Reload</Button>}>
        {state === "lost" ? "It loads as soon as the server is back." : String(error)}
      </Notice>
    </Page>
  )
}

class PageBoundary extends Component<{ readonly children: ReactNode }, { readonly error?: unknown }> {
  override state: { readonly error?: unknown } = {}

  static getDerivedStateFromError = (error: unknown) => ({ error })

  override render() {
    return "error" in this.state ? <FailedPage error={this.state.error} /> : this.props.children
  }
}

export const Shell = () => {
  useRefreshOnChanges()
  useKeptFocus()
  const [path] = useLocation()
  const names = useAddressNames()
  const isLost = useStore(connection) === "lost"
  return (
    <div className="shell" data-lost={isLost || undefined}>
      <Button className="skip" onPress={() => focusHeading()}>
        Skip to the content
      </Button>
      <Navigation />
      <main>
        {isLost && (
          <Notice tone="bad" title="The connection to the server is lost">
            What you see may be out of date. The page keeps trying, and continues without a gap.
          </Notice>
        )}
        <PageBoundary key={path}>
          <Suspense fallback={<Loading />}>
            <AddressNames value={names}>
              <Pages />
            </AddressNames>
          </Suspense>
        </PageBoundary>
      </main>
      <Toasts />
    </div>
  )
}

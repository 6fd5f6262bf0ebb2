import { Component, type ReactNode, Suspense } from "react"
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

/**
 * Shows an error with a button to reload in place of a page that fails. A page fails to load while the server is away,
 * and after an upgrade has replaced its files.
 */
class PageBoundary extends Component<{ readonly children: ReactNode }, { readonly error?: unknown }> {
  override state: { readonly error?: unknown } = {}

  static getDerivedStateFromError = (error: unknown) => ({ error })

  override render() {
    if (!("error" in this.state)) return this.props.children
    return (
      <Page title="This page cannot be shown">
        <Notice tone="bad" action={<Button onPress={() => location.reload()}>Reload</Button>}>
          {String(this.state.error)}
        </Notice>
      </Page>
    )
  }
}

export const Shell = () => {
  useRefreshOnChanges()
  useKeptFocus()
  const [path] = useLocation()
  const nameOf = useAddressNames()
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
            <AddressNames value={nameOf}>
              <Pages />
            </AddressNames>
          </Suspense>
        </PageBoundary>
      </main>
      <Toasts />
    </div>
  )
}

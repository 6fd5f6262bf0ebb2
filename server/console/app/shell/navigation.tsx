import { use, useState } from "react"
import { Link, useLocation } from "wouter"
import { connection } from "../api/follow.ts"
import { graphql } from "../api/graphql.ts"
import { useApi } from "../api/queries.ts"
import { ENDPOINT } from "../api/request.ts"
import { useStore } from "../api/store.ts"
import { hasToken } from "../api/token.ts"
import { Status } from "../ui/badge.tsx"
import { Button } from "../ui/button.tsx"
import { CallerContext, WithScope } from "./caller.tsx"
import { Counts } from "./counts.tsx"
import { Logo } from "./logo.tsx"
import { paths } from "./paths.ts"
import { ThemeSelect } from "./theme.tsx"

const ACTION_NAMES = graphql(`
  query ActionNames {
    actions {
      name
    }
  }
`)

const CONNECTION = {
  connecting: <Status tone="neutral">Connecting</Status>,
  connected: <Status tone="neutral">Connected</Status>,
  lost: <Status tone="bad">Disconnected</Status>,
}

/** The section of the navigation that a path belongs to. For `/sinks/x` and `/new-sink`, it is `/sinks`. */
const sectionOf = (path: string): string => path.replace(/^\/new-(\w+)/, "/$1s").replace(/(?<=.)\/.*/, "")

const Item = ({ to, children }: { readonly to: string; readonly children: string }) => (
  <Link href={to} aria-current={sectionOf(useLocation()[0]) === to ? "page" : undefined}>
    {children}
  </Link>
)

export const Navigation = () => {
  const { name, scope } = use(CallerContext)
  const [path] = useLocation()
  const hasActions = Boolean(useApi(ACTION_NAMES, {}).data?.actions.length)
  // On a phone, the menu closes when it has led somewhere else.
  const [openAt, setOpenAt] = useState<string | null>(null)
  const isOpen = openAt === path
  if (openAt !== null && !isOpen) setOpenAt(null)
  return (
    <header className="sidebar" data-open={isOpen || undefined}>
      <div className="sidebar-top">
        <Logo />
        <Button className="menu-button" aria-expanded={isOpen} onPress={() => setOpenAt(isOpen ? null : path)}>
          Menu
        </Button>
      </div>
      <nav aria-label="Pages">
        <Item to={paths.overview()}>Overview</Item>
        <Counts />
        <Item to={paths.matches()}>Matches</Item>
        {hasActions && <Item to={paths.actions()}>Actions</Item>}
        <Item to={paths.deadLetters()}>Dead letters</Item>
        <Item to={paths.silences()}>Silences</Item>
        <hr />
        <Item to={paths.contracts()}>Contracts</Item>
        <Item to={paths.monitors()}>Monitors</Item>
        <Item to={paths.networks()}>Networks</Item>
        <Item to={paths.sinks()}>Sinks</Item>
        <Item to={paths.routes()}>Routes</Item>
        <Item to={paths.lists()}>Lists</Item>
        <hr />
        <WithScope scope="ADMIN">
          <Item to={paths.auditLog()}>Audit log</Item>
        </WithScope>
        <a href={ENDPOINT.href}>GraphiQL</a>
      </nav>
      <div className="sidebar-bottom">
        {hasToken() && (
          <p className="muted">
            Signed in as {name}
            {name !== scope.toLowerCase() && ` (${scope.toLowerCase()})`}
          </p>
        )}
        <div className="row spread">
          {CONNECTION[useStore(connection)]}
          {hasToken() && (
            <Button variant="quiet" onPress={session.signOut}>
              Sign out
            </Button>
          )}
        </div>
        <ThemeSelect />
      </div>
    </header>
  )
}

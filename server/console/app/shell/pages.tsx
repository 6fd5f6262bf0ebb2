import type { ComponentType, ReactNode } from "react"
import { Link, Route, Switch } from "wouter"
import type { Scope } from "../api/graphql.ts"
import { Empty } from "../ui/empty.tsx"
import { Page } from "../ui/page.tsx"
import { useHasScope } from "./caller.tsx"
import { paths } from "./paths.ts"

/** A page of the console. One with `:id` in its path gets that as a property. */
export interface PageRoute {
  readonly path: string
  /** The page's component. Load it with `lazy`, so that the first view stays small. */
  readonly page: ComponentType<{ readonly id: string }>
  /** The scope that the page needs; READ by default. */
  readonly scope?: Scope
}

/** The routes of all pages. Each folder in `pages` lists its own. */
const ROUTES = Object.values(
  import.meta.glob<ReadonlyArray<PageRoute>>("../pages/*/routes.ts", { eager: true, import: "routes" }),
).flat()

const Guarded = ({ scope, children }: { readonly scope: Scope; readonly children: ReactNode }) =>
  useHasScope(scope) ? (
    children
  ) : (
    <Page title="Not allowed">
      <Empty title={`This page needs a token with the scope ${scope.toLowerCase()}`}>Sign out to use another.</Empty>
    </Page>
  )

/** Decodes the reserved characters in an id, which the router leaves encoded. */
const decoded = (id: string): string => id.replaceAll(/%[2-4][\da-f]/gi, decodeURIComponent)

export const Pages = () => (
  <Switch>
    {ROUTES.map(({ path, page: Shown, scope = "READ" }) => (
      <Route<{ id?: string }> key={path} path={path}>
        {({ id = "" }) => (
          <Guarded scope={scope}>
            <Shown id={decoded(id)} />
          </Guarded>
        )}
      </Route>
    ))}
    <Route>
      <Page title="Not found">
        <Empty title="There is no page at this address">
          <Link href={paths.overview()}>Go to the overview</Link>
        </Empty>
      </Page>
    </Route>
  </Switch>
)

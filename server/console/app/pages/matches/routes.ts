import { lazy } from "react"
import type { PageRoute } from "../../shell/pages.tsx"

export const routes: ReadonlyArray<PageRoute> = [
  { path: "/matches", page: lazy(() => import("./matches.tsx").then(({ Matches }) => ({ default: Matches }))) },
  { path: "/matches/:id", page: lazy(() => import("./match.tsx").then(({ Match }) => ({ default: Match }))) },
]

import { lazy } from "react"
import type { PageRoute } from "../../shell/pages.tsx"

export const routes: ReadonlyArray<PageRoute> = [
  { path: "/", page: lazy(() => import("./overview.tsx").then(({ Overview }) => ({ default: Overview }))) },
]

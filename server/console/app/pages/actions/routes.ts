import { lazy } from "react"
import type { PageRoute } from "../../shell/pages.tsx"

export const routes: ReadonlyArray<PageRoute> = [
  { path: "/actions", page: lazy(() => import("./page.tsx")) },
  { path: "/actions/:id", page: lazy(() => import("./detail.tsx")) },
]

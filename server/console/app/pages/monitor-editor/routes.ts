import { lazy } from "react"
import type { PageRoute } from "../../shell/pages.tsx"

export const routes: ReadonlyArray<PageRoute> = [
  { path: "/new-monitor", page: lazy(() => import("./new-monitor.tsx")), scope: "ADMIN" },
  { path: "/monitors/:id/edit", page: lazy(() => import("./edit-monitor.tsx")), scope: "ADMIN" },
  { path: "/monitors/:id/duplicate", page: lazy(() => import("./duplicate-monitor.tsx")), scope: "ADMIN" },
]

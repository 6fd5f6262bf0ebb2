import { lazy } from "react"
import type { PageRoute } from "../../shell/pages.tsx"

export const routes: ReadonlyArray<PageRoute> = [
  { path: "/sinks", page: lazy(() => import("./list.tsx")) },
  { path: "/sinks/:id", page: lazy(() => import("./detail.tsx")) },
  { path: "/sinks/:id/edit", page: lazy(() => import("./edit.tsx")), scope: "ADMIN" },
  { path: "/new-sink", page: lazy(() => import("./new.tsx")), scope: "ADMIN" },
]

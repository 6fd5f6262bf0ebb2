import { lazy } from "react"
import type { PageRoute } from "../../shell/pages.tsx"

export const routes: ReadonlyArray<PageRoute> = [
  { path: "/networks", page: lazy(() => import("./list.tsx")) },
  { path: "/networks/:id", page: lazy(() => import("./detail.tsx")) },
  { path: "/networks/:id/edit", page: lazy(() => import("./edit.tsx")), scope: "ADMIN" },
  { path: "/new-network", page: lazy(() => import("./new.tsx")), scope: "ADMIN" },
]

import { lazy } from "react"
import type { PageRoute } from "../../shell/pages.tsx"

export const routes: ReadonlyArray<PageRoute> = [
  { path: "/monitors", page: lazy(async () => ({ default: (await import("./list.tsx")).MonitorsPage })) },
  { path: "/monitors/:id", page: lazy(async () => ({ default: (await import("./detail.tsx")).MonitorPage })) },
]

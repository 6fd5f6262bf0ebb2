import { lazy } from "react"
import type { PageRoute } from "../../shell/pages.tsx"

export const routes: ReadonlyArray<PageRoute> = [
  {
    path: "/audit-log",
    scope: "ADMIN",
    page: lazy(async () => ({ default: (await import("./page.tsx")).AuditLogPage })),
  },
]

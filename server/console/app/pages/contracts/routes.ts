import { lazy } from "react"
import type { PageRoute } from "../../shell/pages.tsx"

export const routes: ReadonlyArray<PageRoute> = [
  { path: "/contracts", page: lazy(async () => ({ default: (await import("./contracts.tsx")).ContractsPage })) },
]

import { lazy } from "react"
import type { PageRoute } from "../../shell/pages.tsx"

export const routes: ReadonlyArray<PageRoute> = [
  {
    path: "/transactions/:network/:id",
    page: lazy(() => import("./transaction.tsx").then(({ Transaction }) => ({ default: Transaction }))),
  },
]

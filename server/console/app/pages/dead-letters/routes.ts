import { lazy } from "react"
import type { PageRoute } from "../../shell/pages.tsx"

export const routes: ReadonlyArray<PageRoute> = [
  { path: "/dead-letters", page: lazy(async () => ({ default: (await import("./page.tsx")).DeadLettersPage })) },
]

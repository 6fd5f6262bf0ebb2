import { lazy } from "react"
import type { PageRoute } from "../../shell/pages.tsx"

export const routes: ReadonlyArray<PageRoute> = [
  { path: "/lists", page: lazy(async () => ({ default: (await import("./lists.tsx")).Lists })) },
  { path: "/lists/:id", page: lazy(async () => ({ default: (await import("./list.tsx")).ListPage })) },
  {
    path: "/new-list",
    scope: "OPERATE",
    page: lazy(async () => ({ default: (await import("./new-list.tsx")).NewList })),
  },
]

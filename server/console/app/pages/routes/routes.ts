import { lazy } from "react"
import type { PageRoute } from "../../shell/pages.tsx"

const form = () => import("./route-form.tsx")

export const routes: ReadonlyArray<PageRoute> = [
  { path: "/routes", page: lazy(async () => ({ default: (await import("./route-list.tsx")).RouteList })) },
  { path: "/routes/:id/edit", scope: "ADMIN", page: lazy(async () => ({ default: (await form()).EditRoute })) },
  { path: "/new-route", scope: "ADMIN", page: lazy(async () => ({ default: (await form()).NewRoute })) },
]

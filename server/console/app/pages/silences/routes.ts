import { lazy } from "react"
import type { PageRoute } from "../../shell/pages.tsx"

const form = () => import("./silence-form.tsx")

export const routes: ReadonlyArray<PageRoute> = [
  { path: "/silences", page: lazy(async () => ({ default: (await import("./silence-list.tsx")).SilenceList })) },
  { path: "/silences/:id/edit", scope: "OPERATE", page: lazy(async () => ({ default: (await form()).EditSilence })) },
  { path: "/new-silence", scope: "OPERATE", page: lazy(async () => ({ default: (await form()).NewSilence })) },
]

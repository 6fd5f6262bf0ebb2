import { createContext, type ReactNode, use } from "react"
import type { Scope } from "../api/graphql.ts"

export interface Caller {
  readonly name: string
  readonly scope: Scope
}

export const CallerContext = createContext<Caller>({ name: "", scope: "READ" })

const ORDER: ReadonlyArray<Scope> = ["READ", "OPERATE", "ADMIN"]

export const useHasScope = (scope: Scope): boolean => ORDER.indexOf(use(CallerContext).scope) >= ORDER.indexOf(scope)

/** Leaves out the controls that the caller may not use. */
export const WithScope = ({ scope, children }: { readonly scope: Scope; readonly children: ReactNode }) =>
  useHasScope(scope) ? children : null

import type { EventShape, Fields } from "../../model/fields.ts"
import { PredicateFailure } from "./failure.ts"
import type { Budget } from "./limits.ts"
import type { Node, Span } from "./syntax.ts"
import { type CelType, UNKNOWN } from "./types.ts"

/** Computes an expression's value for an event. */
export type Code<A = unknown> = (fields: Fields) => A

/** A run-time integer: a bigint, or a safe integer from the source. JavaScript compares the two exactly. */
export type Int = bigint | number

/** A checked expression. `constant` is its value if that does not depend on the event. */
export interface Expression {
  readonly type: CelType
  readonly code: Code
  readonly constant?: unknown
}

/** The variables of the comprehensions around an expression, innermost first. */
export type Scope = { readonly name: string; readonly expression: Expression; readonly outer: Scope } | null

/** What the parts of the compiler share. */
export interface Compiler {
  /** The whole expression. */
  readonly root: Node
  readonly shape: EventShape
  readonly budget: Budget
  /** Whether the code runs on incomplete events, in which an undefined field is not known yet. */
  readonly isPartial: boolean
  /** `expected` is the type of what a literal is compared with; it turns string literals into addresses and bytes. */
  readonly compile: (node: Node, scope: Scope, expected?: CelType) => Expression
  /** Records a problem at a node and returns a placeholder expression. */
  readonly refuse: (at: Span, message: string) => Expression
  /** Records a mistake that refuses a new or changed monitor, but with which a stored one still runs. */
  readonly tolerate: (node: Node, message: string) => void
  /** Records that a node is valid but probably not what was meant. */
  readonly warn: (node: Node, message: string) => void
  /** How many nodes were compiled so far. */
  readonly nodes: () => number
}

/** An expression that depends on no event. */
export const constant = (type: CelType, value: unknown): Expression => ({ type, code: () => value, constant: value })

/** A placeholder for an expression that cannot have a value, such as an element of `[]`. */
export const impossible: Expression = {
  type: UNKNOWN,
  code: () => {
    throw new PredicateFailure("an empty list has no elements")
  },
}

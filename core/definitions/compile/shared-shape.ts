import { Result } from "effect"
import { oncePerObject, SharedValues } from "../../base/shared-values.ts"
import type { EventShape } from "../../model/fields.ts"
import type { ListScope } from "../../model/lists.ts"
import { type Problem, under } from "../../model/problem.ts"
import type { GateExpressions } from "../../rules/gates/observation.ts"
import { type CompiledPredicate, compileMayMatch, compilePredicate } from "../../rules/predicate/predicate.ts"
import { changingKeyWarnings } from "../warnings/changing-key.ts"
import { compileGate, type WrittenGate } from "./gate.ts"

/*
 * What monitors whose events have the same fields have in common. Nothing here may hold a monitor's id, lists or state.
 */

/** The expressions of a monitor, as they were written. */
export interface WrittenExpressions {
  readonly predicate: string | null
  readonly gate: WrittenGate | null
}

/** A monitor's compiled predicate and gate. They are compiled apart, so that both report their problems. */
export interface Expressions {
  readonly predicate: Result.Result<CompiledPredicate | null, ReadonlyArray<Problem>>
  readonly gate: Result.Result<GateExpressions, ReadonlyArray<Problem>>
}

export const compileExpressions = ({ predicate, gate }: WrittenExpressions, shape: EventShape): Expressions => {
  const test = predicate === null ? null : compilePredicate(predicate, shape)
  return {
    predicate:
      test !== null && "problems" in test ? Result.fail(under("predicate", test.problems)) : Result.succeed(test),
    gate: Result.map(compileGate(gate ?? {}, shape), (compiled) => ({
      ...compiled,
      warnings: [...compiled.warnings, ...changingKeyWarnings(gate ?? {}, predicate, shape)],
    })),
  }
}

/** The shared shapes of each address format. The format is no JSON, so it cannot be part of their key. */
const shapesOf = oncePerObject(() => new SharedValues<EventShape>())

/**
 * Returns the copy of an event shape, without lists, that all equal shapes share. It lives as long as one of its users.
 */
export const sharedShape = ({ fields, identity, hints, samples, address }: EventShape, user: object): EventShape =>
  // A copy, because the plugin may change its own objects.
  shapesOf(address).get(
    [fields, identity, hints, samples],
    () => ({ ...JSON.parse(JSON.stringify({ fields, identity, hints, samples })), address }),
    user,
  )

/** The shared expressions of each shape. `compiled` is null for those that use a list. */
const expressionsOf = oncePerObject(() => new SharedValues<{ readonly compiled: Expressions | null }>())

const compileUnlessListed = (written: WrittenExpressions, shape: EventShape) => {
  let usesList = false
  const use = () => {
    usesList = true
    return () => false
  }
  const compiled = compileExpressions(written, { ...shape, listScope: { use } })
  return { compiled: usesList ? null : compiled }
}

/** Compiles expressions once for a shared shape. Those that use a list are compiled for each monitor, with its `lists`. */
export const sharedExpressions = (
  written: WrittenExpressions,
  shape: EventShape,
  lists: ListScope,
  user: object,
): Expressions =>
  expressionsOf(shape).get(written, () => compileUnlessListed(written, shape), user).compiled ??
  compileExpressions(written, { ...shape, listScope: lists })

const mayMatchOf = oncePerObject(() => new SharedValues<ReturnType<typeof compileMayMatch>>())

/**
 * Compiles the test of whether an event may still pass a predicate, once for each shared shape. Lists are unknown to
 * it.
 */
export const sharedMayMatch = (predicate: string, shape: EventShape) =>
  mayMatchOf(shape).get([predicate], () => compileMayMatch(predicate, shape))

import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { compileTree } from "../../../../core/rules/predicate/compile.ts"
import { parse } from "../../../../core/rules/predicate/syntax.ts"
import type { Purpose } from "../../../../core/rules/predicate/types.ts"
import { waitUntil } from "../../../support/wait.ts"
import { eventWith, shape } from "./evaluate.ts"

setFlagsFromString("--expose-gc")
const collectGarbage: () => void = runInNewContext("gc")

const PURPOSE: Purpose = { name: "the predicate", instead: "write true", accepts: () => true, accepted: "anything" }

const compile = (source: string) => {
  const tree = parse(source, PURPOSE)
  if ("problem" in tree) assert.fail(tree.problem.message)
  const program = compileTree(tree, shape, PURPOSE)
  if ("problems" in program) assert.fail(program.problems[0]!.message)
  return { program, tree: new WeakRef(tree) }
}

describe("a compiled expression", () => {
  it.live("does not keep its syntax tree in memory", () =>
    Effect.gen(function* () {
      const { program, tree } = compile(
        [
          "args.ids.exists(id, id > 2)",
          "args.ids.filter(id, id > 1).map(id, id * 2).exists_one(id, id == 4)",
          "args.value in [args.other, args.value]",
          "size(args.ids + args.ids) == 6",
          "name + name != name",
        ].join(" && "),
      )
      const isFreed = Effect.sync(() => {
        collectGarbage()
        return tree.deref() === undefined
      })
      yield* waitUntil("the tree is freed", isFreed)
      program.budget.reset()
      assert.isTrue(program.code(eventWith()))
    }),
  )
})

import { causeChain } from "../model/describe-error.ts"
import type { StoreFailed } from "../store/error.ts"
import { storeFailed } from "../store/failure.ts"
import { databaseErrorIn } from "./database-error.ts"

/** Classifies an error of a client by its innermost cause. The outer ones repeat the statement with its values. */
export const clientFailed = (store: string, operation: string, error: unknown): StoreFailed =>
  storeFailed(store, operation, databaseErrorIn(error) ?? causeChain(error).at(-1))

import { testLedgerBeside } from "./ledger/mixed.ts"

testLedgerBeside("0.11.0")

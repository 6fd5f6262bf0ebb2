// The suite `slow` runs these tests at their larger size.
import "./balances.extended.test.ts"

// The suite `slow` runs these tests at their larger size.
import "./tables.extended.test.ts"

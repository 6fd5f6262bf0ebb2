// SPDX-License-Identifier: MIT
// Stand-ins for the contracts that docs/reference/selectors.md names. `node tools/compile-contracts.ts` compiles them into Manual.json.
pragma solidity ^0.8.0;

contract Token {
    event Transfer(address indexed from, address indexed to, uint256 value);
    event Approval(address indexed owner, address indexed spender, uint256 value);

    function transfer(address to, uint256 value) external {
        emit Transfer(msg.sender, to, value);
    }

    function approve(address spender, uint256 value) external {
        emit Approval(msg.sender, spender, value);
    }
}

contract Pool {
    event Swap(
        address indexed sender,
        address indexed recipient,
        int256 amount0,
        int256 amount1,
        uint160 sqrtPriceX96,
        uint128 liquidity,
        int24 tick
    );

    function swap() external {
        emit Swap(msg.sender, tx.origin, -5, 7, 1 << 96, 1000, -3);
    }
}

contract PoolFactory {
    event PoolCreated(address indexed token0, address indexed token1, uint24 indexed fee, int24 tickSpacing, address pool);

    function createAndSwap() external {
        Pool pool = new Pool();
        emit PoolCreated(msg.sender, address(this), 500, 10, address(pool));
        pool.swap();
    }
}

contract Bridge {
    event MessageSent(address indexed sender, uint256 amount);

    /// Trusts whatever the caller names as the token.
    function deposit(Token token, uint256 amount) external {
        if (address(token).code.length > 0) token.transfer(address(this), amount);
        emit MessageSent(msg.sender, amount);
    }
}

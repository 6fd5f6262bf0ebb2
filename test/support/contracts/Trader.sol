// SPDX-License-Identifier: MIT
pragma solidity ^0.8.0;

interface TradedToken {
    function transfer(address to, uint256 value) external returns (bool);
}

interface TradedPool {
    function token0() external view returns (TradedToken);
    function token1() external view returns (TradedToken);
}

/// Calls a pool of Uniswap v3 for anybody, and pays from its own tokens whatever the pool asks for.
contract Trader {
    function run(address pool, bytes calldata data) external {
        (bool succeeded, ) = pool.call(data);
        require(succeeded);
    }

    function uniswapV3MintCallback(uint256 owed0, uint256 owed1, bytes calldata) external {
        pay(owed0, owed1);
    }

    function uniswapV3SwapCallback(int256 delta0, int256 delta1, bytes calldata) external {
        pay(delta0 > 0 ? uint256(delta0) : 0, delta1 > 0 ? uint256(delta1) : 0);
    }

    /// `data` holds the two amounts that were borrowed.
    function uniswapV3FlashCallback(uint256 fee0, uint256 fee1, bytes calldata data) external {
        (uint256 borrowed0, uint256 borrowed1) = abi.decode(data, (uint256, uint256));
        pay(borrowed0 + fee0, borrowed1 + fee1);
    }

    function pay(uint256 amount0, uint256 amount1) private {
        if (amount0 > 0) TradedPool(msg.sender).token0().transfer(msg.sender, amount0);
        if (amount1 > 0) TradedPool(msg.sender).token1().transfer(msg.sender, amount1);
    }
}
